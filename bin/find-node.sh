# Sets `node` to the Node.js of the installation in `root`, or exits with advice. An older Node could not even load the
# program, so this check cannot be part of it.

# The archive and the Debian package include Node. Elsewhere, a service names the Node that installed it, because
# systemd has a PATH of its own. If that Node has been removed, the one in PATH may still do.
node=node
for found in "${POSTER_NODEJS:-}" "$root"/node_modules/node-linux-*/bin/node; do
	if [ -x "$found" ]; then node=$found; fi
done

# Node needs libatomic, which a plain Debian lacks. The archive includes it.
if [ -d "$root/lib" ]; then export LD_LIBRARY_PATH="${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$root/lib"; fi

version=$(command -v "$node" >/dev/null && "$node" --version)
case $version in
v2[6-9].* | v[3-9][0-9].*) ;;
*)
	echo "error: poster-node needs Node 26 or newer, and found ${version:-none}. Install it, or set POSTER_NODEJS to its path." >&2
	exit 3
	;;
esac
