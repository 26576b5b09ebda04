# As it stands this is one node, for programs on this machine.
# /usr/share/doc/ringlimit/configuration.md has all settings.
rules: rules.yaml
data_dir: /var/lib/ringlimit
memory: 1GiB

# For a cluster, give all nodes the same secret, and each its own address:
#   openssl rand -hex 32 | install -g ringlimit -m 440 /dev/stdin /etc/ringlimit/secret
#secret_file: secret
#http: 10.0.0.1:7700
#grpc: 10.0.0.1:7701
#peer: 10.0.0.1:7702
#gossip: 10.0.0.1:7703
#join: [10.0.0.1:7703, 10.0.0.2:7703, 10.0.0.3:7703]
#expect: 3

# For Prometheus and the dashboard from other machines. Make the token like the secret.
#admin: 10.0.0.1:7704
#admin_token_file: admin.token
