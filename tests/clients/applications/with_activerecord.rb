#!/usr/bin/ruby
# ActiveRecord: six tables by migrations, used through models, dumped as a schema, taken back.
require 'active_record'
require 'stringio'

ActiveRecord::Base.establish_connection(adapter: 'postgresql', host: '127.0.0.1', port: ARGV[0], username: 'postgres',
                                        database: 'postgres')
ActiveRecord.default_timezone = :utc if ActiveRecord.respond_to?(:default_timezone=)

class CreateForum < ActiveRecord::Migration[6.1]
  def change
    create_table :people do |t|
      t.string :email, null: false, limit: 120
      t.string :name
      t.integer :posts_count, null: false, default: 0
      t.timestamps
      t.index :email, unique: true
    end
    create_table :boards do |t|
      t.string :title, null: false
      t.references :parent, foreign_key: { to_table: :boards, on_delete: :cascade }
    end
    create_table :posts do |t|
      t.references :person, null: false, foreign_key: true
      t.belongs_to :board, null: false, foreign_key: { on_delete: :cascade }, index: false
      t.text :body
      t.decimal :score, precision: 6, scale: 2, default: 0
      t.datetime :closed_at
    end
    create_table(:tags) { |t| t.string :word, index: { unique: true } }
    create_join_table :posts, :tags do |t|
      t.index %i[post_id tag_id], unique: true
    end
    create_table :likes, id: false do |t|
      t.bigint :post_id, null: false
      t.bigint :person_id, null: false
    end
  end
end

class ChangeForum < ActiveRecord::Migration[6.1]
  def up
    add_index :posts, %i[board_id score], order: { score: :desc }, name: 'best_posts'
    add_index :posts, :person_id, where: 'closed_at IS NULL', name: 'open_posts'
    add_index :people, 'lower(email)', name: 'people_by_lower_email'
    add_foreign_key :likes, :posts, on_delete: :cascade
    add_foreign_key :likes, :people
    add_column :posts, :pinned, :boolean, null: false, default: false
    add_column :posts, :scratch, :integer
    rename_column :posts, :body, :text
    change_column :people, :name, :text
    change_column_null :people, :name, false, 'nobody'
    change_column_default :boards, :title, 'untitled'
    add_check_constraint :posts, 'score >= -100', name: 'score_is_sane'
    remove_column :posts, :scratch
  end

  def down
    remove_column :posts, :pinned
    remove_check_constraint :posts, name: 'score_is_sane'
    rename_column :posts, :text, :body
    remove_index :posts, name: 'open_posts'
    remove_foreign_key :likes, :people
  end
end

class Person < ActiveRecord::Base
  has_many :posts
  validates :name, presence: true
end

class Board < ActiveRecord::Base
  belongs_to :parent, class_name: 'Board', optional: true
  has_many :boards, foreign_key: :parent_id
  has_many :posts
end

class Post < ActiveRecord::Base
  belongs_to :person, counter_cache: true
  belongs_to :board
  has_and_belongs_to_many :tags
  scope :best, -> { order(score: :desc, id: :asc) }
end

class Tag < ActiveRecord::Base
  has_and_belongs_to_many :posts
end

class Like < ActiveRecord::Base
end

def refused
  ActiveRecord::Base.transaction(requires_new: true) { yield }
  puts 'accepted'
rescue ActiveRecord::StatementInvalid => e
  puts "#{e.class} #{e.cause.class} #{e.message}"
end

ActiveRecord::Migration.verbose = false
CreateForum.migrate(:up)
ChangeForum.migrate(:up)
[Person, Board, Post, Tag, Like].each(&:reset_column_information)

people = %w[ada bob eve].map { |name| Person.create!(name: name, email: "#{name}@example.org") }
root = Board.create!(title: 'all')
board = root.boards.create!
tags = Tag.insert_all(%w[red blue red].map { |word| { word: word } }, returning: %w[id word]).rows
p tags.sort, Tag.upsert_all([{ word: 'red' }], unique_by: :word).length
6.times do |n|
  post = people[n % 3].posts.create!(board: n.even? ? root : board, text: "text #{n}", score: n * 1.25)
  post.tags << Tag.order(:id).first(1 + n % 2)
end
Like.insert_all(Post.pluck(:id).map { |id| { post_id: id, person_id: people[0].id } })
p Person.order(:id).pluck(:id, :name, :posts_count)
p Post.best.limit(3).map { |post| [post.id, post.text, post.score.to_s, post.pinned] }
p Post.joins(:person, :tags).where(tags: { word: 'blue' }).group('people.name').order('people.name').sum(:score)
p Board.includes(posts: :person).order(:id).map { |b| [b.title, b.posts.sort_by(&:id).map { |post| post.person.name }] }
p Person.find_by('lower(email) = ?', 'eve@example.org')&.name
p Post.where(closed_at: nil).exists?(person_id: people[1].id)
Post.transaction { p Post.lock.find(1).update!(closed_at: Time.utc(2024, 2, 29, 12)) }
p Post.find(1).closed_at.iso8601, Post.in_batches(of: 2).count, Person.find_or_create_by!(email: 'bob@example.org').id
refused { Person.create!(name: 'again', email: 'ada@example.org') }
refused { Post.insert_all!([{ person_id: 99, board_id: root.id }]) }
refused { Post.find(2).update!(score: -101) }
refused { people[0].delete }
refused { Post.insert_all!([{ person_id: 1, board_id: nil }]) }
root.destroy
p Post.count, Like.count, Board.count

schema = StringIO.new
ActiveRecord::SchemaDumper.dump(ActiveRecord::Base.connection, schema)
# Extensions are the server's own affair.
puts schema.string.sub(/^  # These are extensions.*?\n\n/m, '')
ChangeForum.migrate(:down)
CreateForum.migrate(:down)
p ActiveRecord::Base.connection.tables
