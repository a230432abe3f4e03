# The node and its native worker in one image. Build from the top of the repository:
#   docker build -f bootstrap/Dockerfile -t poster-node .
FROM rust:1.100-bookworm AS native
WORKDIR /src
COPY native native
RUN cargo build --release --locked --manifest-path native/Cargo.toml --target-dir /target

FROM node:26-bookworm-slim
WORKDIR /app
COPY package.json package-lock.json ./
RUN npm ci --omit=dev --ignore-scripts
COPY src src
COPY --from=native /target/release/poster-native /usr/local/bin/poster-native
ENV POSTER_NATIVE=/usr/local/bin/poster-native
USER node
# Asks /healthz of the node in the home of compose.yaml or in the default one. A first start may download for hours.
HEALTHCHECK --interval=60s --timeout=30s --start-period=6h \
	CMD (cat /home/poster/control.json || cat ~/.poster-node/control.json) 2>/dev/null | \
	node -e "fetch(JSON.parse(fs.readFileSync(0)).url + '/healthz').then(({ ok }) => process.exit(ok ? 0 : 1))"
ENTRYPOINT ["node", "/app/src/cli/main.ts"]
