FROM busybox
COPY index.html /www/
CMD ["httpd", "-f", "-p", "8000", "-h", "/www"]
