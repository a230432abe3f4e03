#!/bin/sh
# Boots this machine's systemd in private PID, mount, network, IPC, UTS and cgroup namespaces. Needs root.
# The root file system is an overlay: everything is visible inside, and all writes go to DIR. The network has only loopback.
#
#   machine.sh start DIR              boot; a machine that was stopped keeps its files
#   machine.sh run DIR [COMMAND...]   run a command as root inside (default: a shell)
#   machine.sh stop DIR               shut down; afterwards DIR can be deleted
set -eu
if [ $# -lt 2 ]; then sed -n '2,7s/^# \?//p' "$0" >&2; exit 2; fi
action=$1
dir=$(realpath -m "$2")
shift 2
root=$dir/root
cgroup=$(findmnt -n -t cgroup2 -o TARGET | head -1)/poster-machine-$(echo "$dir" | cksum | cut -d' ' -f1)
path=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

# Prints the id of the machine's systemd, and fails if it does not run.
init() { grep -sm1 . "$cgroup/init.scope/cgroup.procs" >/dev/null && pgrep -P "$(cat "$dir/pid")"; }

case $action in
start)
	if init >/dev/null; then echo "$dir is already running" >&2; exit 1; fi
	unshare --pid --mount --net --ipc --uts --cgroup --fork true
	mkdir -p "$dir/upper" "$dir/work" "$root" "$cgroup"
	setsid sh -c 'echo $$ >"$1/pid"; echo $$ >"$2/cgroup.procs"
		exec unshare --pid --mount --net --ipc --uts --cgroup --fork --kill-child "$0" boot "$1"' \
		"$(realpath "$0")" "$dir" "$cgroup" </dev/null >"$dir/boot.log" 2>&1 &
	for _ in $(seq 600); do
		state=$("$0" run "$dir" systemctl is-system-running 2>/dev/null) || true
		case $state in running | degraded) exit 0 ;; esac
		kill -0 $! 2>/dev/null || break
		sleep 0.2
	done
	echo "systemd did not boot: $(cat "$dir/boot.log")" >&2
	exit 1
	;;
boot)
	[ $$ = 1 ]
	mount -t overlay overlay -o "lowerdir=/,upperdir=$dir/upper,workdir=$dir/work" "$root"
	# An overlay does not show the mounts below its root. This variable lists the folders on those that the tests read.
	for folder in ${POSTER_TEST_VOLUMES-}; do mount --bind -o ro,X-mount.mkdir "$folder" "$root$folder"; done
	cd "$root"
	mount -t proc proc proc
	# The kernel's settings are not private.
	mount --bind -o ro proc/sys proc/sys
	mount -t sysfs -o ro sysfs sys
	mount -t cgroup2 cgroup2 sys/fs/cgroup
	mount -t tmpfs -o mode=755 tmpfs run
	mount -t tmpfs -o mode=755 tmpfs dev
	for device in null zero full random urandom tty fuse; do [ ! -e "/dev/$device" ] || cp -a "/dev/$device" dev/; done
	mkdir dev/pts dev/shm
	mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
	mount -t tmpfs tmpfs dev/shm
	ln -s pts/ptmx dev/ptmx
	if [ ! -e .booted ]; then
		# Start none of the host's services and mounts. The journal and D-Bus start through their sockets.
		rm -rf "$root"/etc/systemd/system/*.wants "$root"/lib/systemd/system/sysinit.target.wants \
			"$root"/lib/systemd/system/multi-user.target.wants "$root"/lib/systemd/system/timers.target.wants \
			"$root"/lib/systemd/system/local-fs.target.wants "$root"/lib/systemd/system-generators/systemd-sysv-generator
		: >etc/fstab
		: >.booted
	fi
	pivot_root . mnt
	umount -l /mnt
	# As on a real machine, later mounts reach the services. The host's mounts are detached by now.
	mount --make-rshared /
	exec env -i container=poster setpriv --bounding-set=-sys_module,-sys_time,-sys_rawio /lib/systemd/systemd --unit=multi-user.target
	;;
run)
	pid=$(init) || { echo "$dir is not running" >&2; exit 1; }
	[ $# -gt 0 ] || set -- bash
	mkdir -p "$cgroup/commands"
	echo $$ >"$cgroup/commands/cgroup.procs"
	exec nsenter --target "$pid" --all env -i "PATH=$path" HOME=/root "TERM=${TERM:-dumb}" "$@"
	;;
stop)
	if pid=$(init); then
		# SIGRTMIN+4 asks systemd to power off. The end of its process ends all others in the namespace.
		kill -s RTMIN+4 "$pid"
		timeout 60 tail --pid="$pid" -s 0.2 -f /dev/null || kill -s KILL "$pid"
		while grep -q 'populated 1' "$cgroup/cgroup.events"; do sleep 0.2; done
	fi
	if [ -d "$cgroup" ]; then find "$cgroup" -depth -type d -delete; fi
	;;
*)
	echo "unknown action $action" >&2
	exit 2
	;;
esac
