# The image of the test pods. The context holds the static programs that `make conformance-routes` builds.
FROM scratch
COPY echo echo-basic /bin/
COPY echo /bin/client
ENV PATH=/bin
USER 65532
