# Traefik checks each request with ringlimit. This is the static configuration; the rest is
# in ringlimit.yaml. Edit the lines marked RINGLIMIT in both files. Requires Traefik 3.7.

entryPoints:
  web:
    address: ":80"
    forwardedHeaders:
      trustedIPs: [10.0.0.9/32] # RINGLIMIT: the proxies in front of this one, as in identity.trusted_proxies
  # ForwardAuth accepts only one address, so it calls this entry point, which picks a node.
  # The extra hop adds 127.0.0.1 to X-Forwarded-For. Add 127.0.0.1/32 to identity.trusted_proxies.
  ringlimit:
    address: "127.0.0.1:7709"
    http:
      maxHeaderBytes: 200000 # a node hangs up on far larger headers, which would look like a crash
    forwardedHeaders:
      trustedIPs: [127.0.0.1/32]
  pass: # always answers 200; used to fail open
    address: "127.0.0.1:7708"

ping: # answers for `pass`; if you already have this section for health probes, keep yours
  entryPoint: pass

providers:
  file:
    filename: /etc/traefik/ringlimit.yaml
