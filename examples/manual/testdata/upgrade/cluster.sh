# shellcheck shell=bash
# Starts the cluster that the reader of docs/upgrading.md already has. The test's shell sources this file in the clone.
#
# If RELEASED names the program of the previous release, the nodes run that program until their upgrade.

# start_node NUMBER PROGRAM starts a node. The first node has the default ports.
start_node() {
  local address=127.0.0.1:77$(($1 - 1))
  "$2" serve --config ringlimit.yaml --name "node-$1" --data-dir "data$1" --http "${address}0" --grpc "${address}1" \
    --peer "${address}2" --gossip "${address}3" --admin "${address}4" >>"node$1.log" 2>&1 &
  pids[$1]=$!
}

# upgrade_node NUMBER restarts a node with the new program. SIGINT skips the wait for load balancers.
upgrade_node() {
  kill -INT "${pids[$1]}" && wait "${pids[$1]}" && start_node "$1" ./ringlimit
}

pids=()
go install ./cmd/ringlimit || return
mkdir ../cluster && cd ../cluster || return
cp "$GOBIN/ringlimit" . || return
umask 077
openssl rand -hex 32 >secret
openssl rand -hex 32 >admin.token
export RINGLIMIT_ADMIN_TOKEN_FILE=$PWD/admin.token
echo 'tiers: {default: [{name: daily, algorithm: sliding_window_log, limit: 100, window: 24h}]}' >rules.yaml
cat >ringlimit.yaml <<END
join: [127.0.0.1:7703, 127.0.0.1:7713, 127.0.0.1:7723]
expect: 3
rules: rules.yaml
secret_file: secret
admin_token_file: admin.token
END
for number in 1 2 3; do
  start_node "$number" "${RELEASED:-./ringlimit}"
done
