# Sidekiq through Sentinels. writer.mjs describes the output.
require 'sidekiq'

$stdout.sync = true
ENV['SENTINELS'] ||= ARGV[1]
sentinels = ENV['SENTINELS'].split(',').map { |one| { host: one.split(':')[0], port: one.split(':')[1].to_i } }
options = { url: 'redis://mymaster', sentinels: sentinels, role: :master }
Sidekiq.configure_server { |config| config.redis = options }
Sidekiq.configure_client { |config| config.redis = options }
Sidekiq.logger.level = Logger::ERROR

class Job
  include Sidekiq::Worker

  def perform(number)
    $stdout.write("done #{number}\n")
  end
end

unless Sidekiq.server?
  spawn('sidekiq', '-r', File.expand_path(__FILE__), '-c', '2')
  (0..).each do |number|
    Job.perform_async(number)
    $stdout.write("ack #{number}\n")
  rescue StandardError => e
    $stdout.write("error #{e.message}\n")
  ensure
    sleep 0.05
  end
end
