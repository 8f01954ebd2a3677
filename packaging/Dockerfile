# An image with Splitbrain and several language runtimes, for the host's architecture (x86-64 or
# ARM). Build it from the repository root (see docs/guides/install.md):
#
#   docker build -t splitbrain -f packaging/Dockerfile .

FROM rust:1.100-slim-trixie AS build
WORKDIR /source
COPY . .
RUN cargo build --release --locked -p splitbrain --bin splitbrain

# Debian with the current Node.js and npm, which its own packages lag behind.
FROM node:26-trixie-slim
# Debian package names. For Java, add default-jdk-headless.
ARG LANGUAGES="python3 python3-pip python3-venv golang-go ruby gcc g++ libc6-dev make"
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates $LANGUAGES \
    && rm -rf /var/lib/apt/lists/*
COPY --from=build /source/target/release/splitbrain /usr/local/bin/
WORKDIR /code
ENTRYPOINT ["splitbrain"]
CMD ["doctor"]
