#!/bin/sh
# Builds the package when npm installs it from a git URL. npm runs `prepare` in a temporary clone, but not `prepack`.
set -eu
case $PWD in */_cacache/tmp/git-clone*) ;; *) exit 0 ;; esac

# npm first installs the clone's dependencies in a child process, which runs this script too. Build only once.
if [ -n "${_PACOTE_NO_PREPARE_:-}" ]; then exit 0; fi

# That child inherits --global. It then installs no dependencies, and replaces the installation folder with a link to
# the temporary clone. Repair both. The folder was still empty, because npm unpacks a package that has
# bundleDependencies before its dependencies. package.json bundles one small package for that reason alone.
target=${npm_config_global_prefix:-}/lib/node_modules/poster-node
if [ -L "$target" ] && [ "$(readlink -f "$target")" = "$(pwd -P)" ]; then
	rm "$target"
	mkdir "$target"
fi
unset npm_config_global npm_config_location npm_config_prefix
if [ ! -d node_modules/typescript ]; then npm ci --include=dev --include=optional --ignore-scripts; fi
npm run build
