# The images of Stator: `docker build --target node .` and `docker build --target operator .`
#
# An image has one program, the libraries that it needs, for nodes the public certificate authorities, and nothing else: no shell,
# no package manager. The program runs as a user that owns nothing, and writes to the volumes that it is given.

# Where the programs come from: the stage below, or an image that has them already.
ARG PROGRAMS=build

FROM rust:1.95-bookworm AS build
WORKDIR /source
COPY . .
RUN .ci/optimize \
 && cargo build --release --locked -p stator-operator \
 && .ci/image-root /images target/optimized/stator-node target/release/stator-operator

FROM ${PROGRAMS} AS programs

FROM scratch AS node
COPY --from=programs /images/stator-node /
USER 65532:65532
# For `dev`, which runs if nothing else is said: its data is in /data/stator-data, and other containers reach it.
WORKDIR /data
ENV STATOR_DEV_LISTEN=0.0.0.0:8000 STATOR_DEV_INSECURE_LISTEN_ANYWHERE=true
EXPOSE 8000
ENTRYPOINT ["/stator-node"]
CMD ["dev"]

FROM scratch AS operator
COPY --from=programs /images/stator-operator /
USER 65532:65532
ENTRYPOINT ["/stator-operator"]
