-- migrate:up
CREATE TABLE notes (id serial PRIMARY KEY, text text NOT NULL);

-- migrate:down
DROP TABLE notes;
