/** Stand-ins for the images of compose.yaml, with Debian's MariaDB and Redis. */

import { PORT } from '../../volumes/application.ts';
import type { ImageRecipe } from '../images.ts';

/** Like the usual image, it starts as root, takes its folder over, and fills it once. */
export const MARIADB: ImageRecipe = {
  name: 'mariadb',
  tag: 'mariadb:10.11',
  port: 3306,
  settings: ['VOLUME /var/lib/mysql'],
  command: `chown -R app:app /var/lib/mysql
    options='--user=app --datadir=/var/lib/mysql --skip-name-resolve'
    [ -d /var/lib/mysql/mysql ] || mariadb-install-db $options --skip-test-db
    echo "CREATE DATABASE IF NOT EXISTS $MARIADB_DATABASE;
      GRANT ALL ON $MARIADB_DATABASE.* TO $MARIADB_USER
      IDENTIFIED BY '$MARIADB_PASSWORD';" >/tmp/sql
    exec mariadbd $options --init-file=/tmp/sql --socket=/tmp/socket --pid-file=/tmp/pid \
      --bind-address=127.0.0.1 --port=${PORT}`,
};

export const REDIS: ImageRecipe = {
  name: 'redis',
  tag: 'redis:7.0',
  port: 6379,
  settings: ['VOLUME /data', 'ENTRYPOINT ["web"]'],
  command: `chown -R app:app .
    exec /usr/bin/setpriv --reuid 1000 --regid 1000 --clear-groups \
      "$@" --bind 127.0.0.1 --port ${PORT}`,
};

/** Each start adds the version to a file in an anonymous volume. */
export function shopImage(version: number): ImageRecipe {
  return {
    name: 'project',
    tag: `localhost/shop:${version}`,
    port: 8000,
    settings: ['USER 1000:1000', 'VOLUME /scratch', `ENV VERSION=${version}`],
    command: 'echo $VERSION >>/scratch/starts; exec python3 -m server',
  };
}
