// An application that counts its starts in the file in its argument, with both drivers.

const { DatabaseSync } = require('node:sqlite');
const Database = require('better-sqlite3');

const db = new Database(process.argv[2]);
db.pragma('journal_mode = WAL');
db.exec('CREATE TABLE IF NOT EXISTS start (time)');
db.transaction(() => db.prepare('INSERT INTO start VALUES (?)').run(Date.now()))();
console.log(new DatabaseSync(process.argv[2]).prepare('SELECT count(*) AS n FROM start').get().n);
