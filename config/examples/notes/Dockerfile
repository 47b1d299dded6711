# dbmate is one static program. npm has it for amd64, arm64 and armv7.
FROM node:22-alpine AS tools
RUN npm install --prefix /tools dbmate@2.35.1 && cp /tools/node_modules/@dbmate/*/bin/dbmate /dbmate

FROM python:3-slim
RUN pip install --no-cache-dir psycopg2-binary
COPY --from=tools /dbmate /bin/dbmate
WORKDIR /app
COPY start server.py ./
COPY migrations db/migrations
USER nobody
ENTRYPOINT ["./start"]
CMD ["python3", "server.py"]
