# Build from the repository root: docker build -t raftsim -f docs/deploy/Dockerfile .
FROM python:3.15-slim
COPY . /src
RUN pip install --no-cache-dir "/src[speed]" && rm -r /src \
 && useradd --system --home-dir /var/lib/raftsim --create-home raftsim
USER raftsim
VOLUME /var/lib/raftsim
EXPOSE 4646 4647
STOPSIGNAL SIGTERM
ENTRYPOINT ["raftsim"]
