# What the programs of Sidekiq and their workers share.
require 'sidekiq'

class Count
  include Sidekiq::Worker

  def perform(name)
    Sidekiq.redis { |redis| redis.incr(name) }
  end
end
