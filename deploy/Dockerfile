# Two images of one static binary each, without a shell and without root:
#
#   docker build -f deploy/Dockerfile --target postrider -t postrider .
#   docker build -f deploy/Dockerfile --target orders -t postrider-orders .
FROM golang:1.27 AS build
WORKDIR /src
COPY . .
ARG VERSION
RUN CGO_ENABLED=0 go build -buildvcs=false -trimpath -ldflags "-s -w -X main.version=${VERSION}" -o /out/ ./cmd/postrider ./examples/orders \
	&& mkdir /data

# Go prefers these files to its own copy of the zones' rules, which is often months old. Names such as US/Central are in tzdata-legacy.
FROM debian:trixie-slim AS zones
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install --yes tzdata tzdata-legacy

FROM scratch AS postrider
COPY --from=zones /usr/share/zoneinfo /usr/share/zoneinfo
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /out/postrider /postrider
USER 65532:65532
HEALTHCHECK --interval=10s --timeout=6s --start-period=20s CMD ["/postrider", "health"]
ENTRYPOINT ["/postrider"]
CMD ["relay"]

FROM scratch AS orders
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /out/orders /orders
COPY --from=build --chown=65532:65532 /data /data
USER 65532:65532
# Where the services keep their files unless they are told otherwise; nothing
# else in the image can be written to.
WORKDIR /data
VOLUME /data
ENTRYPOINT ["/orders"]
CMD ["serve"]
