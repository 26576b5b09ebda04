#!/usr/bin/env bash
# Usage: overlap.sh DIRECTORY fixed|elastic HOSTS [FIRST-PROGRAM]
#
# Checks that overlapping restarts lose no counter and fail no check. The directory has the program chaos/service, and gets the
# logs. The first processes can run another program, such as that of the previous release. The step .ci/nightly-steps/overlap
# runs this script in new network, mount and PID namespaces.
set -euo pipefail
cd "$1"
readonly kind=$2 host_count=$3 first_program=${4:-./service}
readonly limit='{"name":"sms","route_pattern":"/sms","limit":1,"burst":1,"window":"24h","algorithm":"token_bucket","on_failure":"deny"}'
readonly added_host=$((host_count + 1))

namespaces=() processes=() addresses=() started=0 users=0

fail() {
  tail -n 20 ./"$kind$host_count"-*.log >&2
  echo "$*" >&2
  exit 1
}

# add_host gives a host a network namespace. Its nodes use the address 10.0.0.HOST.
add_host() {
  unshare --net sh -c 'kill -STOP $$' &
  namespaces[$1]=$!
  until grep -q stopped "/proc/$!/status"; do sleep 0.1; done
  ip link add "host$1" up master bridge0 type veth peer name eth0 netns $!
  nsenter --target $! --net sh -ec "ip link set lo up; ip address add 10.0.0.$1/24 dev eth0; ip link set eth0 up; ip route add default via 10.0.0.254"
}

# start HOST PROGRAM starts a process. The program's HTTP port is fixed, so each process gets an address of its own for it.
start() {
  started=$((started + 1))
  addresses[$1]=10.1.0.$started
  nsenter --target "${namespaces[$1]}" --net ip address add "${addresses[$1]}/32" dev lo
  ip route add "${addresses[$1]}" via "10.0.0.$1"
  RINGLIMIT_NAME=host$1 RINGLIMIT_ADVERTISE=10.0.0.$1 nsenter --target "${namespaces[$1]}" --net \
    "$2" --host "${addresses[$1]}" "$limit" >"$kind$host_count-host$1-process$started.log" 2>&1 &
  processes[$1]=$!
}

# await HOST PATH waits until the host's latest process answers with status 200.
await() {
  local end=$((SECONDS + 30))
  until curl --noproxy '*' --silent --fail --max-time 5 --output /dev/null "http://${addresses[$1]}:7700$2"; do
    ((SECONDS < end)) || fail "host $1 is not ready"
    sleep 0.1
  done
}

# expect HOST ALLOWED FIRST-USER LAST-USER checks that each of the users gets that answer, and not from on_failure.
expect() {
  local checks answer right
  checks=$(seq --separator , --format '{"key":"user%g","route":"/sms"}' "$3" "$4")
  answer=$(curl --noproxy '*' --silent --max-time 30 --data "{\"checks\":[$checks]}" "http://${addresses[$1]}:7700/v1/checks") || true
  right=$(grep --extended-regexp --only-matching "\"allowed\":$2,\"remaining\":0,\"source\":\"(owner|deny_cache)\"" <<<"$answer" | wc -l) || true
  ((right == $4 - $3 + 1)) || fail "host $1 should answer allowed=$2 for the users $3 to $4, but answers: $(tr '{' '\n' <<<"$answer" | sort | uniq -c)"
}

# traffic sends the first requests of new users to one host, and their second requests to another.
traffic() {
  expect $((RANDOM % host_count + 1)) true $((users + 1)) $((users + 10))
  users=$((users + 10))
  expect $((RANDOM % host_count + 1)) false $((users - 9)) $users
}

# restart HOST... restarts the hosts together.
restart() {
  local old=() host process
  for host; do
    old+=("${processes[host]}")
    start "$host" ./service
  done
  for host; do await "$host" /readiness; done
  kill "${old[@]}"
  for process in "${old[@]}"; do
    while kill -0 "$process" 2>/dev/null; do traffic; done
    wait "$process" || fail "an old process has stopped with an error"
  done
  for _ in $(seq 10); do traffic; done
  expect "$1" false 1 $users
}

ip link set lo up
ip link add bridge0 up address 02:00:00:00:00:fe type bridge
ip address add 10.0.0.254/24 dev bridge0
mapfile -t hosts < <(seq "$host_count")
RINGLIMIT_SECRET=$(head -c 32 /dev/urandom | base64)
export RINGLIMIT_SECRET RINGLIMIT_DEADLINE=1s RINGLIMIT_JOIN=peers
printf '10.0.0.%d peers\n' "${hosts[@]}" >hosts
mount --bind hosts /etc/hosts
if [ "$kind" = fixed ]; then
  RINGLIMIT_JOIN=$(seq --separator , --format 10.0.0.%g "$host_count")
  export RINGLIMIT_EXPECT=$host_count
fi

for host in "${hosts[@]}" $added_host; do add_host "$host"; done
for host in "${hosts[@]}"; do start "$host" "$first_program"; done
for host in "${hosts[@]}"; do await "$host" /readyz; done
sleep 3 # instances of an elastic cluster that start together may have to merge
for _ in $(seq 10); do traffic; done

restart "${hosts[@]}"
for host in "${hosts[@]}"; do restart "$host"; done
restart "${hosts[@]}"

# No process has the default ports now, but the join addresses name them.
start $added_host ./service
await $added_host /readiness
expect $added_host false 1 $users
echo "$kind, $host_count hosts: each of $users users was allowed exactly once, through $started processes"
