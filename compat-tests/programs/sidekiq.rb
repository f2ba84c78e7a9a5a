# Jobs of Sidekiq: done at once, later, and again after they have failed.
url, flag = ARGV
# Where Sidekiq looks.
ENV['REDIS_URL'] = url
require_relative 'sidekiq_jobs'

RESULT_WAIT_S = 60
worker = spawn('sidekiq', '-r', "#{__dir__}/sidekiq_jobs.rb", '-c', '3', out: File::NULL)
look = Redis.new(url: url)

def wait_for(what)
  deadline = Process.clock_gettime(Process::CLOCK_MONOTONIC) + RESULT_WAIT_S
  until yield
    raise "never came: #{what}" if Process.clock_gettime(Process::CLOCK_MONOTONIC) > deadline
    sleep 0.01
  end
end

begin
  round = 0
  while round < 3 || File.exist?(flag)
    # Those that fail, and late ones, wait for Sidekiq's poller.
    Count.perform_in(1, "late #{round}") if round < 2
    10.times { |i| Count.perform_async("round #{round}") }
    wait_for("round #{round}") { look.get("round #{round}") == '10' }
    puts 'works' if round == 0
    $stdout.flush
    round += 1
  end
  2.times { |i| wait_for("late #{i}") { look.get("late #{i}") == '1' } }
  puts "#{round} rounds"
ensure
  Process.kill('TERM', worker)
  Process.wait(worker)
end
