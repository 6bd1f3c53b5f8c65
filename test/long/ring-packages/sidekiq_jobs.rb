# Usage: sidekiq_jobs.rb work PORT | add PORT FIRST END
require "sidekiq"

class Job
  include Sidekiq::Worker

  def perform(n)
    $stdout.syswrite("ran #{n}\n")
  end
end

action, port, *bounds = ARGV
ENV["REDIS_URL"] = "redis://127.0.0.1:#{port}/3"

if action == "work"
  require "sidekiq/cli"
  # Sidekiq insists on loading a file. This one is loaded already.
  $LOADED_FEATURES << File.expand_path(__FILE__)
  Sidekiq.options[:poll_interval_average] = 0.2
  Sidekiq::CLI.instance.parse(["--require", File.expand_path(__FILE__), "--concurrency", "2"])
  Sidekiq::CLI.instance.run
else
  first, *others = (bounds[0].to_i...bounds[1].to_i).to_a
  Job.perform_in(0.1, first)
  others.each { |n| Job.perform_async(n) }
end
