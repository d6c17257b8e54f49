# Makes what the reader of the guide $1 has: an application in ~/app, and its next version.
mkdir ~/app ~/release
cd ~/app
openssl rand -hex 32 >~/quorlite.secret

case $1 in
node)
  mkdir -p data/tmp
  sqlite3 data/app.db 'CREATE TABLE visit (time)'
  open="const db = new (require('node:sqlite').DatabaseSync)('data/app.db');"
  echo "$open db.exec('INSERT INTO visit VALUES (unixepoch())');
    require('node:http').createServer((_, to) => to.end('ok')).listen(3000, '127.0.0.1');" >server.js
  echo "$open require('node:assert')(db.prepare('DELETE FROM visit').run().changes >= 3);" >cleanup.js
  echo '{ "version": "1.0.0" }' >package.json
  echo '{ "version": "2.0.0" }' >../release/package.json
  cp server.js ../release
  ;;
pocketbase)
  cp "$INSTALLED/pocketbase/pocketbase" .
  ln pocketbase ../release
  ./pocketbase migrate up
  ;;
django)
  django-admin startproject shop .
  python manage.py migrate
  mkdir data
  mv db.sqlite3 data
  cp manage.py ../release
  ;;
gitea)
  cp "$INSTALLED/gitea/conda/bin/gitea" .
  ln gitea ../release
  mkdir -p work/custom/conf
  printf '%s\n' '[server]' HTTP_ADDR=127.0.0.1 OFFLINE_MODE=true DISABLE_SSH=true \
    '[database]' DB_TYPE=sqlite3 '[security]' INSTALL_LOCK=true '[log]' LEVEL=Warn \
    '[cron.update_checker]' ENABLED=false >work/custom/conf/app.ini
  ./gitea migrate --work-path "$PWD/work"
  ;;
rails)
  rails new . --api --minimal --skip-bundle --skip-git --skip-listen --skip-bootsnap --quiet
  printf 'gem "%s"\n' rails sqlite3 puma >Gemfile
  sed -i '/^production:/,$d' config/database.yml
  mkdir -p storage ../release/db/migrate
  echo 'class Notes < ActiveRecord::Migration[6.1]; def change = create_table(:notes); end' \
    >../release/db/migrate/1_notes.rb
  ;;
esac
