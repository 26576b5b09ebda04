# shellcheck shell=bash
# shellcheck disable=SC2029 # variables in the commands of ssh are meant to expand here
# Simulates the servers of docs/production-hosts.md. The test's shell sources this file in its own network namespace, and
# becomes the operator's machine. Each host has its own network and its own /etc, /usr/bin, /var and /run.
#
# The guide's commands run unchanged. ssh and scp are functions below, and the files beside this one stand in for
# systemctl and dpkg. deploy/try tests the real package under the real systemd.
#
# CLONE is the repository. If RELEASED names the program of the previous release, the nodes run it until their upgrade.

nodes=(10.0.0.1 10.0.0.2 10.0.0.3)
gateway=10.0.0.10
declare -A holders # for each host, the process that holds its namespaces
export no_proxy='*'

ssh() {
  local holder=${holders[$1]:?unknown host}
  shift
  nsenter --target "$holder" --net --mount env -i PATH=/usr/sbin:/usr/bin sh -c "umask 022; cd /run; $*"
}

scp() { ssh "${2%%:*}" "cat > ${2#*:}" <"$1"; }

create_host() {
  local address=$1 port=port${1##*.} ready holder
  exec {ready}< <(exec unshare --net --mount sh "$CLONE/examples/manual/testdata/hosts/boot" "$CLONE")
  read -r -u "$ready" holder || return
  holders[$address]=$holder
  ip link add "$port" master lan up type veth peer name eth0 netns "$holder" || return
  ssh "$address" "ip address add $address/24 dev eth0 && ip link set eth0 up && ip link set lo up"
}

# create_hosts also installs ringlimit on the nodes, and "builds" the package. A package is just the program.
create_hosts() {
  local host
  ip link add lan up type bridge || return
  ip address add 10.0.0.100/24 dev lan || return
  for host in "${nodes[@]}" $gateway; do
    create_host "$host" || return
  done
  for host in "${nodes[@]}"; do
    ssh "$host" install "${RELEASED:-$PWD/ringlimit}" /usr/bin/ringlimit || return
  done
  mkdir "$CLONE/dist"
  ln ringlimit "$CLONE/dist/ringlimit_new_amd64.deb"
}

# start_sample_services starts what the reader already has on the gateway: authentication and an application.
start_sample_services() {
  ssh $gateway "cd '$PWD' && exec '$(command -v python3)' auth.py serve 2> /var/log/auth.log" &
  echo 'server { listen 127.0.0.1:8080; access_log off; return 200; }' | ssh $gateway 'cat > /etc/nginx/conf.d/app.conf'
}

gateway_is_up() { [ "$(curl -s -o /dev/null -w '%{http_code}' http://$gateway:8000/)" = 401 ]; }

check_firewall() {
  local timed_out=28
  ssh $gateway curl -sS -o /dev/null --insecure https://10.0.0.1:7700/livez || return
  ssh $gateway curl -sS --insecure --connect-timeout 0.5 https://10.0.0.1:7704/metrics
  [ $? = $timed_out ]
}

# start_traffic sends the requests of a paying customer through the gateway, until check_traffic is called.
start_traffic() {
  local carol
  carol="Authorization: Bearer $(python3 auth.py sign carol paid)"
  until [ -e stop-traffic ]; do
    api -H "$carol"
    sleep 0.05
  done >traffic.log &
  traffic=$!
}

# check_traffic fails unless each request was allowed, and was counted exactly once.
check_traffic() {
  local sent
  touch stop-traffic
  wait "$traffic"
  sent=$(wc -l <traffic.log)
  echo "sent $sent requests"
  grep -v 200 traffic.log && return 1
  ssh $gateway grep unchecked /var/log/nginx/ringlimit.log && return 1
  ./ringlimit usage carol --tier paid --server 10.0.0.1:7700 --ca ca.crt --token-file gateway.token >usage.log
  cat usage.log
  grep -E "^monthly +$sent +100000 " usage.log
}

# check_upgrade fails unless every node has the new program.
check_upgrade() {
  local node
  for node in "${nodes[@]}"; do
    ssh "$node" cmp /usr/bin/ringlimit "$PWD/ringlimit" || return
  done
}

# check_keys_are_hashed fails if a node's disk, a node's log or the backup has a customer's key.
check_keys_are_hashed() {
  local node no_match=1
  for node in "${nodes[@]}"; do
    ssh "$node" grep -r carol /var/lib/ringlimit /var/log/ringlimit.log "$PWD/prod.backup"
    [ $? = $no_match ] || return 1
  done
}

show_logs() {
  local host
  for host in "${!holders[@]}"; do
    echo "logs of $host:"
    ssh "$host" "find /var/log -type f -exec tail -n 25 {} +"
  done
}

create_hosts
