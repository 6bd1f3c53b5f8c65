# The example application. From the root of the repository:
#   npm pack --pack-destination deploy/app
#   docker build --tag ringlet-app deploy/app
FROM node:26-bookworm-slim
WORKDIR /app
COPY package.json ringlet-*.tgz ./
RUN npm install --ignore-scripts ./ringlet-*.tgz
COPY app.mjs ./
USER 1000:1000
EXPOSE 3000 8101 22222
# Run node directly, because a shell or npm may not pass on SIGTERM.
CMD ["node", "app.mjs"]
