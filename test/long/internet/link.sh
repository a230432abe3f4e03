#!/bin/sh
# Usage: link.sh FOLDER ONE_WAY_MS COMMAND…
# Runs the command at one end of a slow link, and server.ts at the other. Start it in new network, mount and PID
# namespaces, so that it changes nothing on this machine and all its processes end with it.
#
# far.test has an IPv4 address, and an IPv6 address to which there is no route. Only the system's store has the
# authority of its certificate. Not every kernel has netem, so wirefilter delays the packets.
set -eu
folder=$1 delay=$2
shift 2
if [ $$ != 1 ]; then echo "link.sh needs its own namespaces" >&2 && exit 1; fi
unset NODE_EXTRA_CA_CERTS SSL_CERT_FILE SSL_CERT_DIR CURL_CA_BUNDLE
unset HTTPS_PROXY HTTP_PROXY NO_PROXY https_proxy http_proxy no_proxy

mkdir -p "$folder/certs"
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=far.test -addext subjectAltName=DNS:far.test,DNS:hidden.test \
	-keyout "$folder/key.pem" -out "$folder/certs/ca-certificates.crt" 2>/dev/null
printf '10.57.0.2 far.test\nfd57::2 far.test\n' >"$folder/hosts"
mount --bind "$folder/certs" /etc/ssl/certs
mount --bind "$folder/hosts" /etc/hosts
mount -t tmpfs link /run

ip link set lo up
ip tuntap add near mode tap
ip tuntap add far mode tap
vde_switch --daemon --hub --tap near --sock /run/hub
sleep infinity | wirefilter -v /run/hub:tap://far -d "$delay" >&2 &
ip link set far up
until ip link show far | grep -q LOWER_UP; do sleep 0.1; done
ip netns add far
ip link set far netns far
ip addr add 10.57.0.1/24 dev near
ip link set near txqueuelen 10000 up
ip -n far addr add 10.57.0.2/24 dev far
ip -n far link set far txqueuelen 10000 up

mkfifo /run/ready
ip netns exec far node "$(dirname "$0")/server.ts" "$folder" >/run/ready &
read -r _ </run/ready
"$@"
