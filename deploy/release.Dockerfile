# The image of a release. goreleaser has built the program already.
FROM --platform=$BUILDPLATFORM golang:1.27 AS certificates

# Go prefers these files to its own copy of the zones' rules, which is often months old. Names such as US/Central are in tzdata-legacy.
FROM --platform=$BUILDPLATFORM debian:trixie-slim AS zones
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install --yes tzdata tzdata-legacy

FROM scratch
COPY --from=zones /usr/share/zoneinfo /usr/share/zoneinfo
COPY --from=certificates /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY postrider /postrider
USER 65532:65532
HEALTHCHECK --interval=10s --timeout=6s --start-period=20s CMD ["/postrider", "health"]
ENTRYPOINT ["/postrider"]
CMD ["relay"]
