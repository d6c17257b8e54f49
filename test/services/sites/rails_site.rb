# The models of a Rails application that knows nothing of quorlite: rails_site.rb FILE.
# It takes the same commands as django_site.py.

require "active_record"
require "json"
require "securerandom"
require "sqlite3"

# Begin every transaction with BEGIN IMMEDIATE, and keep the sidecar's tables out of schema.rb.
SQLite3::Database.prepend(Module.new { def transaction(_ = nil) = super(:immediate) })
ActiveRecord::SchemaDumper.ignore_tables = [/^__marmot__/]
# Rails 6.1 removes AUTOINCREMENT from a table that it rebuilds. Keep it.
require "active_record/connection_adapters/sqlite3_adapter"
ActiveRecord::ConnectionAdapters::SQLite3::TableDefinition.prepend(Module.new do
  def integer_like_primary_key?(type, options) = super(type, options.compact)
end)

ActiveRecord::Base.establish_connection(adapter: "sqlite3", database: ARGV[0], timeout: 30_000)
ActiveRecord::Migration.verbose = false

class User < ActiveRecord::Base
  has_and_belongs_to_many :groups
  has_many :sessions, dependent: :destroy
end

class Group < ActiveRecord::Base; end
class Session < ActiveRecord::Base; end
class Post < ActiveRecord::Base; end
class Note < ActiveRecord::Base; end

STEPS = [
  proc do
    create_table(:users) { |t| t.string :username, :password; t.datetime :last_login; t.timestamps }
    add_index :users, :username, unique: true
    create_table(:groups) { |t| t.string :name }
    create_join_table :groups, :users
    create_table(:sessions) { |t| t.references :user, foreign_key: true; t.string :token }
    create_table(:posts) { |t| t.string :title; t.text :body; t.integer :legacy, default: 1 }
    create_table(:notes) { |t| t.text :text }
  end,
  proc { add_column :posts, :status, :string, null: false, default: "draft" },
  proc do
    change_column :posts, :title, :string, limit: 200
    change_column_null :posts, :body, false, "empty"
  end,
  proc { remove_column :posts, :legacy },
  proc { drop_table :notes },
]

module Commands
  extend self

  def migrate(step)
    migrations = STEPS.each_with_index.map do |change, at|
      Class.new(ActiveRecord::Migration[6.1]) { define_method(:up, &change) }.new("Step#{at}", at + 1)
    end
    ActiveRecord::Migrator.new(:up, migrations, ActiveRecord::SchemaMigration, step).migrate
    schema = StringIO.new
    ActiveRecord::SchemaDumper.dump(ActiveRecord::Base.connection, schema)
    raise schema.string if schema.string.include?('create_table "__marmot__')
  end

  def add_user(name) = User.create!(username: name, password: "first", groups: [Group.new(name: name)])
  def set_password(name, password) = User.find_by!(username: name).update!(password: password)
  def delete_user(name) = User.find_by!(username: name).destroy!
  def add_post(title, body) = Post.tap(&:reset_column_information).create!(title: title, body: body)
  def edit_post(title, body) = Post.find_by!(title: title).update!(body: body)
  def add_note(text) = Note.create!(text: text)

  def log_in(name, password)
    User.transaction do
      user = User.find_by(username: name, password: password)
      user&.sessions&.create!(token: SecureRandom.hex)
      user&.update!(last_login: Time.now) || false
    end
  end
end

$stdout.sync = true
$stdin.each_line do |line|
  puts JSON.generate(value: Commands.public_send(*JSON.parse(line)) == true)
rescue ActiveRecord::StatementInvalid => error
  puts JSON.generate(error: error.message)
end
