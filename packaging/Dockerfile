# Splitbrain and some languages, for the processor of the machine that builds it:
# x86-64 or ARM. From the top of the source (docs/how-to/install.md has the rest):
#
#   docker build -t splitbrain -f packaging/Dockerfile .

FROM rust:1.95-slim-trixie AS build
WORKDIR /source
COPY . .
RUN cargo build --release --locked -p harness --bin splitbrain

FROM debian:trixie-slim
# Debian's packages. For Java add default-jdk-headless.
ARG LANGUAGES="python3 nodejs golang-go ruby gcc libc6-dev"
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates $LANGUAGES \
    && rm -rf /var/lib/apt/lists/*
COPY --from=build /source/target/release/splitbrain /usr/local/bin/
WORKDIR /code
ENTRYPOINT ["splitbrain"]
CMD ["doctor"]
