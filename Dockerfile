# Two images: `tercet` has the services and the operators' command with the web console, `gateway-sim` the card processor
# simulator. docker-compose.yml selects the program to run.
FROM rust:1.95-bookworm AS build
# Cargo's profile. docker-compose.yml chooses `dev`, which builds in a third of the time, and whose programs say that they
# are unoptimised.
ARG PROFILE=release
WORKDIR /tercet
COPY . .
# All checkouts on this machine share the caches, and cargo compares modification times. So the copied files
# are touched, or cargo could use the build of another checkout. Dependencies are built once.
# Without the feature `harness`, `tercet` contains no demo, no load generator and no test servers.
RUN --mount=type=cache,target=/usr/local/cargo/registry,sharing=locked \
    --mount=type=cache,target=/tercet/target,sharing=locked \
    find . -path ./target -prune -o -type f -exec touch {} + \
 && folder=$PROFILE \
 && if [ "$PROFILE" = dev ]; then export folder=debug CARGO_INCREMENTAL=0 TERCET_UNOPTIMISED=yes; fi \
 && cargo build --profile "$PROFILE" --locked --bins --no-default-features --features console,mimalloc,tls,workbooks --package tercet-cli --package tercet-gateway-sim \
    $(ls services/*/src/main.rs | cut -d/ -f2 | sed 's/^/--package tercet-/') \
 && mkdir /programs /simulator \
 && cd "target/$folder" \
 && cp tercet ./*-service /programs/ \
 && cp gateway-sim /simulator/

FROM debian:bookworm-slim AS base
RUN apt-get update \
 && apt-get install --yes --no-install-recommends ca-certificates libssl3 \
 && rm -rf /var/lib/apt/lists/*

FROM base AS gateway-sim
# Writable under any user id.
RUN install --directory --mode=1777 --owner=10001 /var/lib/gateway-sim
COPY --from=build /simulator/ /usr/local/bin/
# Numeric IDs: `runAsNonRoot` in Kubernetes rejects user names.
USER 10001:10001

FROM base AS tercet
COPY --from=build /programs/ /usr/local/bin/
USER 10001:10001
