# An image with Splitbrain and several language runtimes, for the host's architecture (x86-64 or
# ARM). Build it from the repository root (see docs/guides/install.md):
#
#   docker build -t splitbrain -f packaging/Dockerfile .

FROM rust:1.100-slim-trixie AS build
WORKDIR /source
COPY . .
RUN cargo build --release --locked -p splitbrain --bin splitbrain

FROM debian:trixie-slim
# Debian package names. For Java, add default-jdk-headless.
ARG LANGUAGES="python3 nodejs golang-go ruby gcc libc6-dev"
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates $LANGUAGES \
    && rm -rf /var/lib/apt/lists/*
COPY --from=build /source/target/release/splitbrain /usr/local/bin/
WORKDIR /code
ENTRYPOINT ["splitbrain"]
CMD ["doctor"]
