# Sidekiq: a worker process, whose threads also enqueue immediate and scheduled jobs through each node.
require "sidekiq"

URLS = ENV["PORTS"].split.map { |port| "redis://127.0.0.1:#{port}" }

def record(*words)
  File.write(ENV["EVENTS"], "sidekiq #{words.join(" ")}\n", mode: "a")
end

class Job
  include Sidekiq::Worker

  def perform(name)
    record("ran", "-", name)
  end
end

def enqueue(client)
  (0..).each do |number|
    break if File.exist?("#{ENV["EVENTS"]}.stop")
    name = "#{client}.#{number}"
    number.even? ? Job.perform_async(name) : Job.perform_in(0.1, name)
    record("ok", client, name)
  rescue Redis::BaseError => error
    record("error", client, error.inspect)
  ensure
    sleep 0.2 # limits the load
  end
end

Sidekiq.configure_server do |config|
  config.redis = { url: URLS[1] }
  config.on(:startup) do
    URLS.each_with_index do |url, client|
      Thread.new { Sidekiq::Client.via(ConnectionPool.new { Redis.new(url: url) }) { enqueue(client) } }
    end
  end
end
