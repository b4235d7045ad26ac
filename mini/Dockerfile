# One image with all programs. They are not optimised, so that the build is quick.
FROM rust:1.95-bookworm AS build
WORKDIR /shop
ENV CARGO_INCREMENTAL=0
# librdkafka's own build would optimise it, and add debug information.
ENV GNUMAKEFLAGS="--eval=CFLAGS+=-O0 --eval=CFLAGS+=-g0"

# The dependencies have a layer of their own, so an edit rebuilds only the shop.
COPY Cargo.toml Cargo.lock ./
RUN mkdir src && touch src/lib.rs && echo 'fn main() {}' >build.rs \
 && cargo build --locked

COPY . .
RUN touch src/lib.rs build.rs && cargo build --locked \
 && mkdir /programs \
 && find target/debug -maxdepth 1 -type f -executable -exec cp {} /programs \;

FROM debian:bookworm-slim
COPY --from=build /programs/ /usr/local/bin/
RUN install --directory --owner=10001 /records
USER 10001:10001
