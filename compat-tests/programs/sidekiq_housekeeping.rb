# The Sidekiq side of workload/housekeeping. A worker requires this file for its job. As a program it adds jobs
# until SIGTERM, and runs the operation that its argument names at SIGUSR1.
require 'sidekiq'
require 'sidekiq/api'
require 'sidekiq/scheduled'

class Note
  include Sidekiq::Worker

  def perform(id)
    Sidekiq.redis { |redis| redis.rpush('worked', id) }
    sleep 0.02
  end
end

OPERATIONS = {
  # The poller of every worker runs this every few seconds.
  'enqueueScheduled' => -> { Sidekiq::Scheduled::Enq.new.enqueue_jobs },
  'clearScheduled' => -> { Sidekiq::ScheduledSet.new.clear },
  'retryDead' => -> { Sidekiq::DeadSet.new.retry_all },
  # Each death of a job removes the dead jobs that are too old.
  'trimDead' => -> { Sidekiq::DeadSet.new.kill(Sidekiq.dump_json('class' => 'Note', 'args' => ['last'])) }
}.freeze

if $PROGRAM_NAME == __FILE__
  $stdout.sync = true
  Thread.abort_on_exception = true
  operation = OPERATIONS.fetch(ARGV[0])
  is_on = true
  trap('TERM') { is_on = false }
  trap('USR1') do
    Thread.new do
      operation.call
      print "operated\n"
    end
  end
  (0..).each do |number|
    break unless is_on

    Note.perform_async("live-#{number}")
    print "added live-#{number}\n"
    sleep 0.01
  end
end
