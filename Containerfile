# `docker build -f Containerfile .` compiles the program. deploy/release puts what it has
# compiled in the place of this stage.
FROM --platform=$BUILDPLATFORM docker.io/library/golang:1.26 AS build
ARG TARGETARCH
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 GOARCH=$TARGETARCH go build -trimpath -ldflags=-s -o /ringlimit ./cmd/ringlimit && sh deploy/image-files /ringlimit /files

FROM scratch
COPY --from=build /files/root/ /
COPY --from=build --chown=65534:0 /files/data/ /var/lib/
USER 65534:65534
# A node that runs alone keeps its data under $XDG_STATE_HOME/ringlimit. The volume outlives a container that Compose replaces.
ENV PATH=/bin XDG_STATE_HOME=/var/lib
VOLUME /var/lib/ringlimit
EXPOSE 7700 7701 7702 7703 7703/udp 7704 7705
LABEL org.opencontainers.image.title=ringlimit org.opencontainers.image.licenses=Apache-2.0
# Without a command this runs `ringlimit serve`, or `ratelimit` if the environment is that of Envoy's rate limit
# service. There is no CMD, because it would also reach that service's manifests, which may have no command.
ENTRYPOINT ["/bin/ringlimit-entrypoint"]
