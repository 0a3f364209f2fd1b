# The image of a release. goreleaser has built the program already.
FROM --platform=$BUILDPLATFORM golang:1.27 AS certificates

FROM scratch
COPY --from=certificates /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY postrider /postrider
USER 65532:65532
HEALTHCHECK --interval=10s --timeout=6s --start-period=20s CMD ["/postrider", "health"]
ENTRYPOINT ["/postrider"]
CMD ["relay"]
