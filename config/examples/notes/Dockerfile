FROM python:3-slim
RUN pip install --no-cache-dir psycopg2-binary yoyo-migrations
WORKDIR /app
COPY start server.py ./
COPY migrations migrations
USER nobody
ENTRYPOINT ["./start"]
CMD ["python3", "server.py"]
