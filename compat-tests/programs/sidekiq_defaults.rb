# A Sidekiq application with default settings. As a program it reads requests from its input, one JSON array a line,
# and answers each with a line. See compat-tests/workload/defaults/sidekiq.ts.
require 'json'
require_relative 'sidekiq_jobs'

RESULT_WAIT_S = 60

def runs(names)
  Sidekiq.redis { |redis| redis.mget(*names) }
end

def wait(names)
  deadline = Process.clock_gettime(Process::CLOCK_MONOTONIC) + RESULT_WAIT_S
  until (missing = names.zip(runs(names)).reject(&:last).map(&:first)).empty?
    raise "never ran: #{missing}" if Process.clock_gettime(Process::CLOCK_MONOTONIC) > deadline
    sleep 0.02
  end
end

REQUESTS = {
  'send' => ->(queue, name) { Count.set(queue: queue).perform_async(name) },
  'wait' => method(:wait),
  'runs' => method(:runs),
}.freeze

if $PROGRAM_NAME == __FILE__
  $stdout.sync = true
  $stdin.each_line do |line|
    name, *arguments = JSON.parse(line)
    puts JSON.generate(value: REQUESTS[name].call(*arguments))
  rescue StandardError => e
    puts JSON.generate(error: e.inspect)
  end
end
