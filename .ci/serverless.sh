#!/usr/bin/env bash
# Usage: serverless.sh DIRECTORY
#
# Checks that each user of the Go guide's program gets exactly 2 text messages, and that no check fails, while the token is rotated
# and the servers then restart in turn. The directory has the programs ringlimit and example, and gets the logs. The step
# .ci/nightly-steps/serverless runs this script in new network and PID namespaces.
set -euo pipefail
cd "$1"

readonly addresses=10.0.0.1,10.0.0.2,10.0.0.3 instance_count=4
readonly old_token=the-token-before-the-rotation new_token=the-token-after-the-rotation
servers=() instances=() users=0

fail() {
  tail -n 20 ./*.log >&2
  echo "$*" >&2
  exit 1
}

# await URL waits until the URL answers with status 200.
await() {
  local end=$((SECONDS + 30))
  until curl --noproxy '*' --silent --fail --max-time 1 --output /dev/null "$1"; do
    ((SECONDS < end)) || fail "$1 is not ready"
    sleep 0.1
  done
}

start_server() {
  local ip=10.0.0.$1
  ./ringlimit serve --name "server$1" --join "$addresses" --expect 3 --secret-file secret --trusted-network --deadline 500ms \
    --token-file tokens \
    --http "$ip:7700" --grpc "$ip:7701" --peer "$ip:7702" --gossip "$ip:7703" --admin "127.0.0.$1:7704" >>"server$1.log" 2>&1 &
  servers[$1]=$!
}

# start_instance gives each instance a network namespace, in which it listens on port 8080.
start_instance() {
  RINGLIMIT_SERVERS=$addresses RINGLIMIT_NAMESPACE=none RINGLIMIT_SERVERS_TOKEN_FILE=token \
    unshare --net sh -c 'kill -STOP $$; exec ./example' 2>"instance$1.log" &
  instances[$1]=$!
  until grep -q stopped "/proc/$!/status"; do sleep 0.1; done
  ip link add "instance$1" up type veth peer name eth0 netns $!
  ip address add "10.1.$1.1/24" dev "instance$1"
  nsenter --target $! --net sh -ec "ip address add 10.1.$1.2/24 dev eth0; ip link set eth0 up; ip route add default via 10.1.$1.1"
  kill -CONT $!
  await "http://10.1.$1.2:8080/readyz"
  kill -STOP $!
}

# request USER STATUS thaws a random instance for one request. Each user has its own address, so the limit per address allows it.
request() {
  local i=$((RANDOM % instance_count + 1)) status
  kill -CONT "${instances[i]}"
  status=$(curl --noproxy '*' --silent --max-time 10 --output /dev/null --write-out '%{http_code}' --request POST --header "X-User: $1" \
    --header "X-Forwarded-For: 198.18.$(($1 / 256)).$(($1 % 256))" "http://10.1.$i.2:8080/sms") || true
  kill -STOP "${instances[i]}"
  [ "$status" = "$2" ] || fail "user $1 got status $status instead of $2 from instance $i"
}

# traffic sends the first request of a new user, and the second and third of earlier users.
traffic() {
  users=$((users + 1))
  request $users 200
  if ((users > 5)); then request $((users - 5)) 200; fi
  if ((users > 10)); then request $((users - 10)) 429; fi
  sleep "0.$((RANDOM % 5))"
}

traffic_for() {
  local end=$((SECONDS + $1))
  while ((SECONDS < end)); do traffic; done
}

# write_tokens FILE TOKEN... replaces a token file.
write_tokens() {
  (umask 077 && printf '%s\n' "${@:2}" >"$1.new")
  mv "$1.new" "$1"
}

# rotate_token takes the steps of docs/reference/security.md, and restarts nothing.
rotate_token() {
  local n status
  write_tokens tokens "$new_token" "$old_token"
  traffic_for 3
  write_tokens token "$new_token"
  traffic_for 2
  write_tokens tokens "$new_token"
  traffic_for 6
  for n in 1 2 3; do
    status=$(curl --noproxy '*' --silent --output /dev/null --write-out '%{http_code}' \
      --header "Ringlimit-Token: $old_token" "http://10.0.0.$n:7700/v1/limits") || true
    [ "$status" = 401 ] || fail "server $n answers the old token with status $status"
  done
}

ip link set lo up
write_tokens tokens "$old_token"
write_tokens token "$old_token"
(umask 077 && head -c 32 /dev/urandom | base64 >secret)
for n in 1 2 3; do ip address add "10.0.0.$n/32" dev lo; done
for n in 1 2 3; do start_server $n; done
for n in 1 2 3; do await "http://10.0.0.$n:7700/readyz"; done
for n in $(seq $instance_count); do start_instance "$n"; done

traffic_for 5
rotate_token
for n in 1 2 3; do
  kill "${servers[n]}"
  # The instances sleep through the second server's restart, and find their connections closed.
  while ((n != 2)) && kill -0 "${servers[n]}" 2>/dev/null; do traffic; done
  wait "${servers[n]}" || fail "server $n has stopped with an error"
  start_server $n
  if ((n != 2)); then traffic_for 2; fi
  await "http://10.0.0.$n:7700/readyz"
  traffic_for 3
done

for user in $(seq $((users - 4)) $users); do request "$user" 200; done
for user in $(seq $users); do request "$user" 429; done
if grep 'no server answers' instance*.log >&2; then fail "an instance has decided a check alone"; fi
echo "each of $users users got exactly 2 text messages, and no check failed"
