FROM docker.io/library/golang:1.26 AS build
WORKDIR /src
COPY . .
# Under its second name the program stands in for Envoy's rate limit service.
RUN CGO_ENABLED=0 go build -trimpath -o /out/bin/ringlimit ./cmd/ringlimit && ln -s ringlimit /out/bin/ratelimit

FROM scratch
COPY --from=build /out/ /
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
USER 65534:65534
# No entry point: manifests of Envoy's service give /bin/ratelimit as the command.
CMD ["/bin/ringlimit", "serve"]
